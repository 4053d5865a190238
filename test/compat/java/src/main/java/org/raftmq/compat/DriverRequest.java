package org.raftmq.compat;

import com.google.gson.annotations.SerializedName;

/** A line that {@link Driver} reads. A field that the line lacks is null. */
record DriverRequest(
    long n,
    @SerializedName("do") String action,
    String topic,
    String group,
    String tag,
    String filter,
    String body,
    String queues,
    Integer after,
    String verdict,
    String lane) {
}
