import java.io.PrintStream;
import java.util.Scanner;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** What both Java drivers share. It has no JSON library, because the clients bring different ones, or none. */
abstract class Driver {
    static final String ADDRESS = System.getenv("ROW_ADDRESS");
    static final String NAME = System.getenv("ROW_NAME");
    static final String USER = System.getenv("ROCKETMQ_ACCESS_KEY");
    static final String PASSWORD = System.getenv("ROCKETMQ_SECRET_KEY");

    private static final PrintStream OUT = System.out;
    private static final Set<String> SEEN = ConcurrentHashMap.newKeySet();

    static {
        System.setOut(System.err); // whatever the client prints
    }

    abstract void consume() throws Exception;

    abstract void send(String[] bodies) throws Exception;

    final void serve() {
        for (Scanner in = new Scanner(System.in); in.hasNextLine(); ) {
            String request = in.nextLine();
            String error = "";
            try {
                if (field(request, "do").equals("push")) {
                    consume();
                } else {
                    send(field(request, "body").split(";"));
                }
            } catch (Exception e) {
                error = (e + " " + e.getCause()).replaceAll("[\"\\\\\\p{Cntrl}]", " ");
            }
            OUT.println("{\"n\":" + field(request, "n") + ",\"error\":\"" + error + "\"}");
        }
        System.exit(0); // the client leaves threads behind
    }

    /** Reports a delivery, and returns whether the listener succeeds. */
    static boolean listen(String body) {
        boolean fails = SEEN.add(body) && body.contains("fails=1");
        OUT.println("{\"got\":[{\"body\":\"" + body.replaceAll("[^ -~]|[\"\\\\]", "?") + "\",\"fails\":" + fails + "}]}");
        return !fails;
    }

    private static String field(String request, String name) {
        Matcher found = Pattern.compile("\"" + name + "\":\"?([^\",}]*)").matcher(request);
        return found.find() ? found.group(1) : "";
    }
}
