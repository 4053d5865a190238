package org.raftmq.compat;

import java.util.ArrayList;
import java.util.List;

/** The time during which a killed leader was away, as failover_test.go reports it. Times are milliseconds since the epoch. */
final class Outage {
    /** The member's client address. */
    final String address;
    /** Before the signal was sent. */
    final long began;
    /** After the process had ended. */
    final long dead;
    /** After the member had joined its group again. */
    final long back;

    private Outage(String[] fields) {
        address = fields[0];
        began = Long.parseLong(fields[1]);
        dead = Long.parseLong(fields[2]);
        back = Long.parseLong(fields[3]);
    }

    /** Parses "ADDRESS BEGAN DEAD BACK,...". The line is null if no test controls this process. */
    static List<Outage> parse(String line) {
        List<Outage> outages = new ArrayList<>();
        if (line != null && !line.isEmpty()) {
            for (String outage : line.split(",")) {
                outages.add(new Outage(outage.split(" ")));
            }
        }
        return outages;
    }

    /** Reports whether the member was away at some moment of the interval. */
    boolean overlaps(long from, long to) {
        return from <= back && began <= to;
    }

    @Override
    public String toString() {
        return String.format("%s killed between %d and %d, back at %d", address, began, dead, back);
    }
}
