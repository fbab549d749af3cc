package shop;

import java.net.URI;
import java.net.http.*;
import java.util.Objects;
import org.junit.jupiter.api.extension.*;
import org.opentest4j.TestAbortedException;
import software.amazon.awssdk.auth.credentials.*;
import software.amazon.awssdk.core.document.Document;
import software.amazon.awssdk.enhanced.dynamodb.DynamoDbEnhancedClient;
import software.amazon.awssdk.enhanced.dynamodb.document.EnhancedDocument;
import software.amazon.awssdk.services.dynamodb.DynamoDbClient;

/** Gives each test clients with their own copy of the tables. */
public class Sandbox implements BeforeEachCallback, AfterEachCallback {
    private static final String URL = Objects.requireNonNull(System.getenv("TRINAMO_URL"), "use: trinamo run -- mvn test");
    private static final HttpClient HTTP = HttpClient.newHttpClient();
    public DynamoDbClient client;
    public DynamoDbEnhancedClient enhanced;
    public String id;

    @Override
    public void beforeEach(ExtensionContext test) throws Exception {
        var name = test.getParent().orElseThrow().getDisplayName() + " > " + test.getDisplayName();
        var box = EnhancedDocument.fromJson(control("POST", "sandboxes", "{\"name\": " + Document.fromString(name) + "}"));
        var keys = AwsBasicCredentials.create(box.getString("AccessKeyId"), box.getString("SecretAccessKey"));
        id = box.getString("id");
        client = DynamoDbClient.builder().endpointOverride(URI.create(URL)).credentialsProvider(() -> keys)
                .overrideConfiguration(each -> each.addExecutionInterceptor(new CallerHeader())) // optional
                .build();
        enhanced = DynamoDbEnhancedClient.builder().dynamoDbClient(client).build();
    }

    @Override
    public void afterEach(ExtensionContext test) throws Exception {
        var outcome = test.getExecutionException().map(error -> error instanceof TestAbortedException ? "skipped" : "failed");
        control("DELETE", "sandboxes/" + id + "?outcome=" + outcome.orElse("passed"), "");
        client.close();
    }

    /** Sends a request to Trinamo's control API. */
    public static String control(String method, String path, String json) throws Exception {
        var request = HttpRequest.newBuilder(URI.create(URL + "/_trinamo/" + path)).header("Content-Type", "application/json");
        var response = HTTP.send(request.method(method, HttpRequest.BodyPublishers.ofString(json)).build(), HttpResponse.BodyHandlers.ofString());
        if (response.statusCode() != 200) throw new IllegalStateException(response.body());
        return response.body();
    }
}
