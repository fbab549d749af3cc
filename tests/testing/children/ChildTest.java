package shop;

import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import software.amazon.awssdk.services.dynamodb.DynamoDbClient;
import software.amazon.awssdk.services.dynamodb.model.AttributeValue;

/** Deletes an item at the URL in its argument or in DDB_ENDPOINT, or else at that of its profile. */
public class ChildTest {
    public static void main(String[] arguments) {
        var url = arguments.length > 0 ? arguments[0] : System.getenv("DDB_ENDPOINT");
        var builder = DynamoDbClient.builder();
        if (url != null) builder.endpointOverride(URI.create(url));
        builder.build().deleteItem(request -> request.tableName("notes").key(Map.of("id", AttributeValue.fromS("work"))));
    }

    @org.junit.jupiter.api.Test
    void tellsItsClassPath() throws Exception {
        Files.writeString(Path.of("classpath"), System.getProperty("java.class.path"));
    }
}
