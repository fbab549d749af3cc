package shop;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.net.URLEncoder;
import java.nio.file.*;
import java.util.StringJoiner;
import software.amazon.awssdk.core.interceptor.*;
import software.amazon.awssdk.http.SdkHttpRequest;

/** Tells Trinamo which lines of the project send each request. */
public class CallerHeader implements ExecutionInterceptor {
    @Override
    public SdkHttpRequest modifyHttpRequest(Context.ModifyHttpRequest context, ExecutionAttributes attributes) {
        var fields = new StringJoiner("&");
        var frames = new Throwable().getStackTrace();
        for (int i = 1; i < frames.length; i++) {
            var file = frames[i].getClassName().replaceFirst("[^.]*$", "").replace('.', '/') + frames[i].getFileName();
            var at = URLEncoder.encode(file + ":" + frames[i].getLineNumber() + ":" + frames[i].getMethodName(), UTF_8);
            if (Files.exists(Path.of("src/main/java", file))) {
                fields.add("at=src/main/java/" + at);
            } else if (Files.exists(Path.of("src/test/java", file))) {
                fields.add(fields.length() == 0 ? "test-code=1" : "call=" + at).add("at=src/test/java/" + at);
                break;
            }
        }
        return context.httpRequest().copy(request -> request.putHeader("Trinamo-Caller", fields.toString()));
    }
}
