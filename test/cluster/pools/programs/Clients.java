import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;

/** The Java client. ../client-pod.ts describes its input and output. */
public class Clients {
    private static final long INTERVAL_MS = 500;

    public static void main(String[] names) throws InterruptedException {
        URI uri = URI.create("https://" + System.getenv("HOST") + ":8443");
        HttpClient client = HttpClient.newBuilder().version(HttpClient.Version.HTTP_1_1).build();
        HttpRequest request = HttpRequest.newBuilder(uri).timeout(Duration.ofSeconds(5)).build();
        repeat(names[0], System.getenv("RECIPE").equals("true") ? client : HttpClient.newHttpClient(), request);
    }

    /** Starts requests at a fixed rate, also while earlier ones hang. */
    private static void repeat(String name, HttpClient client, HttpRequest request) throws InterruptedException {
        while (Files.exists(Path.of(System.getenv("WAIT_FILE")))) Thread.sleep(100);
        while (true) {
            long startMs = System.currentTimeMillis();
            client.sendAsync(request, HttpResponse.BodyHandlers.ofString())
                .thenApply(response -> response.statusCode() == 200 ? response.body() : "failed " + response.statusCode())
                .exceptionally(error -> "failed " + error)
                // One write keeps the line apart from those of other programs.
                .thenAccept(result -> System.out.print(name + " " + startMs + " " + System.currentTimeMillis() + " " + result + "\n"));
            Thread.sleep(INTERVAL_MS);
        }
    }
}
