import java.io.FileWriter;
import java.io.IOException;
import java.io.PrintWriter;

/** Sends four messages a second, and appends a line "TIME sent|failed|got BODY" to a file for each one that is acknowledged, fails or is consumed. */
final class Ledger {
    interface Sender {
        void send(byte[] body) throws Exception;
    }

    /** The user's password, or null if the cluster has neither users nor TLS. */
    static final String PASSWORD = System.getenv("SHOP_PASSWORD");

    private final PrintWriter out;

    Ledger(String file) throws IOException {
        out = new PrintWriter(new FileWriter(file, true), true);
    }

    void note(String event, String body) {
        out.println(System.currentTimeMillis() + " " + event + " " + body);
    }

    void sendForever(String protocol, Sender sender) throws InterruptedException {
        String prefix = protocol + "-" + System.currentTimeMillis() + "-";
        for (int n = 1; ; n++) {
            try {
                sender.send((prefix + n).getBytes());
                note("sent", prefix + n);
            } catch (Exception e) {
                note("failed", prefix + n);
                System.err.println(prefix + n + ": " + e);
            }
            Thread.sleep(250);
        }
    }
}
