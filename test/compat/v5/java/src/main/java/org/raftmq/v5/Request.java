package org.raftmq.v5;

import java.util.List;
import java.util.Map;

/** A line that the driver reads. */
final class Request {
    int n;
    @com.google.gson.annotations.SerializedName("do")
    String action;
    String topic = "";
    String group = "";
    String body = "";
    String tag = "";
    List<String> keys = List.of();
    String lane = "";
    Integer priority;
    String lite = "";
    String from = "";
    long at;
    long after;
    Map<String, String> properties = Map.of();
    String verdict = "";
    String handle = "";
    boolean sql;
    String filter = "*";
    int listeners = 20;
    int most;
    long lease;
    long wait;
    int ref;
}
