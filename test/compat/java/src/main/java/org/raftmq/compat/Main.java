package org.raftmq.compat;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;

/**
 * The stock Java client against a RocketMQ cluster.
 *
 * <pre>
 *   Main cases NAMESRV [NAME...]      the cases, all or the named ones; "extra" adds those of features that may be missing,
 *                                     "failover" is for those of {@link FailoverCases} alone, and -NAME leaves a case out
 *   Main admin NAMESRV                mqadmin commands from the standard input, see {@link AdminRun}
 *   Main access NAMESRV               what users may do, see {@link AccessRun}
 *   Main replay NAMESRV GROUP TOPIC TAGS PAUSE   a pull consumer that prints what it reads, see {@link Replay}
 *   Main pair NAMESRV key=value...    a producer and a consumer for fail-over runs, see {@link Pair}
 *   Main ordered NAMESRV TOPIC GROUP KEYS LAG_MILLIS    ordered clients, see {@link OrderedRun}
 *   Main backlog NAMESRV TOPIC GROUP USER PASSWORD    ordered sends and a consumer with a backlog, see {@link OrderedLoad}
 *   Main priorities NAMESRV TOPIC GROUP BACKLOG    priority messages and a pop consumer, see {@link PriorityRun}
 *   Main light NAMESRV PARENT QUEUE POP_GROUP    consumers of a light queue, see {@link LightRun}
 *   Main deployment NAMESRV TOPIC GROUP QUEUES    a release that adds a tag, see {@link DeploymentRun}
 *   Main fill NAMESRV TOPIC GROUP    a producer and a consumer for filling disks, see {@link FillRun}
 *   Main driver NAMESRV    clients with default settings that follow requests, see {@link Driver}
 * </pre>
 *
 * Each case prints one JSON line (name, ok, detail, millis); the exit code is 1 if any failed.
 */
public final class Main {
    private Main() {
    }

    public static void main(String[] args) throws Exception {
        if (args.length < 2) {
            System.err.println("usage: Main cases NAMESRV [extra] [NAME...] | Main pair NAMESRV [key=value...]");
            System.exit(2);
        }
        List<String> rest = Arrays.asList(args).subList(2, args.length);
        if (args[0].equals("pair")) {
            StockPair.runAll(args[1], Pair.options(rest));
        }
        if (args[0].equals("backlog")) {
            OrderedLoad.run(args[1], rest.get(0), rest.get(1), rest.get(2), rest.get(3));
            System.exit(0);
        }
        if (args[0].equals("admin")) {
            AdminRun.run(args[1]);
            System.exit(0); // mqadmin leaves threads behind, too
        }
        if (args[0].equals("access")) {
            AccessRun.run(new StockAccess.Factory(args[1]));
        }
        if (args[0].equals("ordered")) {
            OrderedRun.run(args[1], args[2], args[3], Integer.parseInt(args[4]), Long.parseLong(args[5]));
        }
        if (args[0].equals("priorities")) {
            PriorityRun.run(args[1], args[2], args[3], Integer.parseInt(args[4]));
        }
        if (args[0].equals("light")) {
            LightRun.run(args[1], args[2], args[3], args[4]);
        }
        if (args[0].equals("deployment")) {
            DeploymentRun.run(args[1], args[2], args[3], Integer.parseInt(args[4]));
        }
        if (args[0].equals("driver")) {
            Driver.run();
        }
        if (args[0].equals("fill")) {
            FillRun.run(args[1], args[2], args[3]);
        }
        if (args[0].equals("overload")) {
            OverloadRun.run(args[1], args[2], Integer.parseInt(args[3]), Integer.parseInt(args[4]), Integer.parseInt(args[5]));
        }
        if (args[0].equals("replay")) {
            Replay.run(args[1], args[2], args[3], args[4], Integer.parseInt(args[5]));
        }
        boolean ok = new Runner(args[1], select(rest)).run();
        System.exit(ok ? 0 : 1); // the client leaves threads behind
    }

    private static List<Case> select(List<String> wanted) {
        if (wanted.contains("failover")) {
            return FailoverCases.all();
        }
        List<Case> all = new ArrayList<>();
        all.addAll(ConsumeCases.all()); // the longest first
        all.addAll(RetryCases.all());
        all.addAll(PopCases.all());
        all.addAll(PullCases.all());
        all.addAll(FilterCases.all());
        all.addAll(ProduceCases.all());
        all.addAll(RequestCases.all());
        all.addAll(QueryCases.all());
        all.addAll(TraceCases.all());
        all.addAll(AdminCases.all());
        List<String> names = new ArrayList<>(wanted);
        if (names.remove("extra")) {
            all.addAll(0, RightsCases.all());
            all.addAll(ExtraCases.all());
        }
        all.removeIf(c -> names.contains("-" + c.name()));
        names.removeIf(name -> name.startsWith("-"));
        if (!names.isEmpty()) {
            all.removeIf(c -> !names.contains(c.name()));
        }
        return all;
    }
}
