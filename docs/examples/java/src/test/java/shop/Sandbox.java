package shop;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.*;
import java.net.*;
import java.net.http.*;
import java.nio.file.*;
import java.util.*;
import org.junit.jupiter.api.extension.*;
import org.opentest4j.TestAbortedException;
import software.amazon.awssdk.auth.credentials.*;
import software.amazon.awssdk.core.document.Document;
import software.amazon.awssdk.enhanced.dynamodb.DynamoDbEnhancedClient;
import software.amazon.awssdk.enhanced.dynamodb.document.EnhancedDocument;
import software.amazon.awssdk.regions.Region;
import software.amazon.awssdk.services.dynamodb.DynamoDbClient;

/** Gives each test clients with their own copy of the tables. */
public class Sandbox implements BeforeEachCallback, AfterEachCallback {
    /** Has the tables if no {@code trinamo run} is around the tests. It is in the working directory, or above it. */
    private static final String TEMPLATE = "template.yaml";
    private static final HttpClient HTTP = HttpClient.newHttpClient();
    private static Map<String, String> environment;
    private static Process server; // keeps the pipe to the server open
    public DynamoDbClient client;
    public DynamoDbEnhancedClient enhanced;
    public String id;

    @Override
    public void beforeEach(ExtensionContext test) throws Exception {
        var name = test.getParent().orElseThrow().getDisplayName() + " > " + test.getDisplayName();
        var box = EnhancedDocument.fromJson(control("POST", "sandboxes", "{\"name\": " + Document.fromString(name) + "}"));
        var keys = AwsBasicCredentials.create(box.getString("AccessKeyId"), box.getString("SecretAccessKey"));
        id = box.getString("id");
        client = DynamoDbClient.builder().endpointOverride(URI.create(getenv("TRINAMO_URL")))
                .region(Region.of(getenv("AWS_REGION"))).credentialsProvider(() -> keys)
                .overrideConfiguration(each -> each.addExecutionInterceptor(new CallerHeader())) // optional
                .build();
        enhanced = DynamoDbEnhancedClient.builder().dynamoDbClient(client).build();
    }

    @Override
    public void afterEach(ExtensionContext test) throws Exception {
        if (client == null) return; // beforeEach has failed
        var outcome = test.getExecutionException().map(error -> error instanceof TestAbortedException ? "skipped" : "failed");
        control("DELETE", "sandboxes/" + id + "?outcome=" + outcome.orElse("passed"), "");
        client.close();
    }

    /** Sends a request to Trinamo's control API. */
    public static String control(String method, String path, String json) throws Exception {
        var request = HttpRequest.newBuilder(URI.create(getenv("TRINAMO_URL") + "/_trinamo/" + path))
                .header("Content-Type", "application/json");
        var response = HTTP.send(request.method(method, HttpRequest.BodyPublishers.ofString(json)).build(), HttpResponse.BodyHandlers.ofString());
        if (response.statusCode() != 200) throw new IllegalStateException(response.body());
        return response.body();
    }

    /** Returns a variable of {@code trinamo run}, such as a table's name. Starts that command if necessary. */
    public static synchronized String getenv(String name) {
        if (environment == null) {
            try {
                environment = System.getenv("TRINAMO_RUN") != null ? System.getenv() : start();
            } catch (IOException | URISyntaxException error) {
                throw new IllegalStateException(error);
            }
        }
        return environment.get(name);
    }

    /** Runs {@link Child} under {@code trinamo run}, and returns its environment. */
    private static Map<String, String> start() throws IOException, URISyntaxException {
        var folder = Path.of("").toAbsolutePath();
        while (!Files.exists(folder.resolve(TEMPLATE))) {
            folder = folder.getParent();
            if (folder == null) throw new IllegalStateException("found no " + TEMPLATE + "; correct TEMPLATE in Sandbox.java");
        }
        var java = Path.of(System.getProperty("java.home"), "bin", "java").toString();
        var classes = Path.of(Child.class.getProtectionDomain().getCodeSource().getLocation().toURI()).toString();
        var command = new ProcessBuilder("trinamo", "run", "--init", TEMPLATE, "--", java, "-cp", classes, Child.class.getName());
        command.environment().remove("JAVA_TOOL_OPTIONS"); // it may start a debugger, whose port is taken
        try {
            server = command.directory(folder.toFile()).redirectErrorStream(true).start();
        } catch (IOException error) {
            throw new IllegalStateException(error.getMessage()
                    + "; install it with `pipx install path/to/trinamo` (a clone), and run `pipx ensurepath`");
        }
        var output = server.inputReader(UTF_8);
        var printed = new StringBuilder();
        for (String line; (line = output.readLine()) != null; printed.append(line).append('\n')) {
            if (!line.startsWith(Child.MARKER)) continue;
            System.err.print(printed); // notes about the template
            var copier = new Thread(() -> output.lines().forEach(System.err::println));
            copier.setDaemon(true);
            copier.start();
            var variables = new HashMap<String, String>();
            for (var pair : line.substring(Child.MARKER.length()).split("&")) {
                var parts = pair.split("=", 2);
                variables.put(URLDecoder.decode(parts[0], UTF_8), URLDecoder.decode(parts[1], UTF_8));
            }
            return variables;
        }
        throw new IllegalStateException("trinamo did not start; its flags are in Sandbox.java:\n" + printed);
    }

    /**
     * Prints its environment, and waits for the end of its input. The system closes that pipe even if the tests are
     * killed, so no process stays behind.
     */
    public static class Child {
        static final String MARKER = "trinamo-environment:";

        public static void main(String[] arguments) throws IOException {
            var pairs = new StringJoiner("&", MARKER, "");
            System.getenv().forEach((name, value) -> pairs.add(URLEncoder.encode(name, UTF_8) + "=" + URLEncoder.encode(value, UTF_8)));
            System.out.println(pairs);
            System.in.readAllBytes();
        }
    }
}
