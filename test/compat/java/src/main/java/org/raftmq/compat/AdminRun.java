package org.raftmq.compat;

import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.io.PrintStream;
import java.lang.reflect.Field;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.List;
import org.apache.commons.cli.Option;
import org.apache.commons.cli.Options;
import org.apache.rocketmq.tools.command.MQAdminStartup;
import org.apache.rocketmq.tools.command.SubCommand;

/**
 * RocketMQ's mqadmin for many commands in one process. Each line of the standard input is one, its words separated by tabs; each line of the output is a JSON text
 * with what it printed. An end before the last answer means that mqadmin did not know an option, and ended the process.
 * The command "options" prints a line for each option of each command: the command, the short and the long name, and whether it takes a value.
 */
final class AdminRun {
    private AdminRun() {
    }

    static void run(String namesrv) throws Exception {
        PrintStream out = System.out;
        CapturedOutput.install();
        BufferedReader in = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
        for (String line = in.readLine(); line != null; line = in.readLine()) {
            String[] words = line.split("\t", -1);
            String[] args = Arrays.copyOf(words, words.length + 2);
            args[words.length] = "-n";
            args[words.length + 1] = namesrv;
            commands().clear(); // mqadmin adds new ones; some keep a client that they have shut down
            out.println(Json.text(line.equals("options") ? options() : MqAdmin.output(args)));
            out.flush();
        }
    }

    /** The list has another name in 4.x. */
    private static List<?> commands() throws Exception {
        Field commands = Arrays.stream(MQAdminStartup.class.getDeclaredFields()).filter(f -> f.getType() == List.class).findFirst().get();
        commands.setAccessible(true);
        return (List<?>) commands.get(null);
    }

    private static String options() throws Exception {
        MQAdminStartup.initCommand();
        StringBuilder all = new StringBuilder();
        for (Object each : commands()) {
            SubCommand command = (SubCommand) each;
            for (Object option : command.buildCommandlineOptions(new Options().addOption("n", "namesrvAddr", true, "")).getOptions()) {
                Option o = (Option) option;
                all.append(String.format("%s %s %s %b%n", command.commandName(), o.getOpt(), o.getLongOpt().split(" ")[0], o.hasArg()));
            }
        }
        return all.toString();
    }
}
