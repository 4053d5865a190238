#!/usr/bin/env python3
"""Measures work on a log that is no longer in the page cache, and what it does to 1,000 live messages a second.

    scripts/measure/clouddisk/trials.py --rounds 3 ./raftmq-old ./raftmq
    scripts/measure/clouddisk/trials.py --short --scenarios replay,pops ./raftmq

In each round, each program gets a new cluster of three nodes, in network and mount namespaces of its own. Each node has
an emulated disk (main.go), unless --local is given. The log is filled with messages of 1 KiB: 13,000 events, 1,500
orders and 300 scheduled reminders a second. It is dropped from the page cache before each trial; the indexes stay there.

The figures of each trial go to standard error as JSON, and a table of medians and ranges to standard output.
It needs Linux, root, FUSE, loop devices, Go and an idle machine.
"""

import argparse
import contextlib
import ctypes
import json
import os
import re
import shutil
import signal
import statistics
import subprocess
import sys
import tempfile
import time
from collections import defaultdict
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from datetime import datetime, timezone
from pathlib import Path
from typing import Any

sys.dont_write_bytecode = True

import disks
from disks import run
from pops import Connection

Figures = dict[str, float]

NODES = ["n0", "n1", "n2"]
FIRST_LEADER = ("127.0.0.1", 10911)
ORDERS_PER_SECOND = 1500
SETUP_SECONDS = 2  # for benchmarks that start together
REMINDER_SECONDS = 20  # from the end of the fill until the reminders are due


class Cluster:
    """A dev cluster, and the trials on it. A trial returns its figures."""

    def __init__(self, program: Path, directory: Path, short: bool) -> None:
        self.program = program
        self.directory = directory
        self.file = directory / "cluster.hcl"
        self.fill_seconds = 40 if short else 80
        self.trial_seconds = 3 if short else 4
        self.search_seconds_max = 15 if short else 300
        self.pool = ThreadPoolExecutor(16)

    def raftmq(self, *arguments: object) -> str:
        return run(self.program, *arguments)

    def bench(self, arguments: str, stream: int = 0) -> dict[str, Any]:
        return json.loads(self.raftmq("bench", *arguments.split(), "-o", "json"))["runs"][0]["streams"][stream]

    def start(self, with_scrub: bool) -> None:
        self.raftmq("config", "init", self.file, "--hosts", "127.0.0.1,127.0.0.2,127.0.0.3")
        if not with_scrub:
            self.file.write_text(self.file.read_text().replace("store {", 'store {\n    scrub_rate = "0B"'))
        self.raftmq("dev", "up", "-c", self.file, "--dir", self.directory)
        for number, node in enumerate(NODES):
            self.raftmq("raft", "transfer-leader", "-c", self.file, "--group", f"RaftNode0{number}", "--to", node)
        self.raftmq("topic", "create", "live")

    def stop(self) -> None:
        self.raftmq("dev", "down", "--dir", self.directory)
        self.pool.shutdown()

    def drop_log(self) -> None:
        for segment in self.directory.glob("n?/*/commitlog/0*"):
            with segment.open("rb") as file:
                os.fsync(file.fileno())
                os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)

    def fill(self, with_reminders: bool) -> Figures:
        """Fills the log, and measures how late the last reminder comes."""
        duration = f"--duration {self.fill_seconds}s --warmup 0s"
        delay = self.fill_seconds + (REMINDER_SECONDS if with_reminders else 1)
        reminders = self.pool.submit(self.bench, f"e2e -t reminders --rate 300 {duration} --delay {delay}s --together", 1)
        events = self.pool.submit(self.bench, f"produce -t events --rate 13000 {duration}")
        orders = self.bench(f"produce -t orders --keys --rate {ORDERS_PER_SECOND} {duration}")
        figures = {"failed sends": orders["errors"] + events.result()["errors"]}
        self.drop_log()
        lateness = reminders.result()["latency"]["max_us"] / 1e6
        return figures | ({"last reminder late by, s": lateness} if with_reminders else {})

    def beside_live(self, work: Callable[[float], Figures]) -> Figures:
        """Measures live messages while work runs. work is given the time at which it has to begin."""
        begin = float(int(time.time()) + SETUP_SECONDS + 1)
        sends = self.pool.submit(self.bench, f"e2e -t steady --rate 1000 --warmup 0s {self.period(begin)}")
        pops = self.pool.submit(self.live_pops, begin)
        other = self.pool.submit(work, begin)

        nodes = [self.directory / node for node in NODES]
        sleep_until(begin)
        before = disks.traffic(nodes)
        sleep_until(begin + self.trial_seconds)
        after = disks.traffic(nodes)
        return other.result() | {
            "send p50, ms": sends.result()["latency"]["p50_us"] / 1000,
            "send p99, ms": sends.result()["latency"]["p99_us"] / 1000,
            "failed sends": sends.result()["errors"],
            "live pop p50, ms": pops.result(),
            "reads a second, all disks": (after.reads - before.reads) / self.trial_seconds,
            "MiB read a second, all disks": (after.read_bytes - before.read_bytes) / self.trial_seconds / (1 << 20),
            "writes a second, all disks": (after.writes - before.writes) / self.trial_seconds,
        }

    def period(self, begin: float) -> str:
        return f"--start-at {datetime.fromtimestamp(begin, timezone.utc).isoformat()} --duration {self.trial_seconds}s"

    def live_pops(self, begin: float) -> float:
        """Returns the median time in ms of a pop whose message was just sent."""
        connection = Connection(FIRST_LEADER)
        times: list[float] = []
        sleep_until(begin)
        while not times or time.time() < begin + self.trial_seconds:
            connection.send("live")
            asked = time.perf_counter()
            connection.pop("live", "live")
            times.append(time.perf_counter() - asked)
            time.sleep(0.03)
        return statistics.median(times) * 1000

    def pull_orders(self, begin: float) -> Figures:
        found = self.bench(f"consume -t orders --concurrency 24 --warmup 0s {self.period(begin)}")
        rate = found["messages_per_second"]
        return {"messages a second": rate, "share of the topic read": rate * self.trial_seconds / ORDERS_PER_SECOND / self.fill_seconds}

    def idle(self) -> Figures:
        return self.beside_live(lambda _: {})

    def replay(self) -> Figures:
        """A consumer pulls the orders. If it reads all of them before the trial ends, the figures flatter the sends."""
        self.drop_log()
        return self.beside_live(self.pull_orders)

    def drain(self) -> Figures:
        """A consumer pulls whole topics without live messages, from the disk and then from the page cache, three times."""
        rates: dict[str, list[float]] = defaultdict(list)
        for topic in ["orders", "events"] * 3:
            self.drop_log()
            for source in "disk", "page cache":
                found = self.bench(f"consume -t {topic} --concurrency 24 --warmup 0s")
                rates[f"{topic} a second from the {source}"].append(found["messages_per_second"])
        return {name: statistics.median(values) for name, values in rates.items()}

    def pops(self) -> Figures:
        """Eight receivers pop the orders of one broker group."""

        def receive(begin: float) -> int:
            connection, count = Connection(FIRST_LEADER), 0
            sleep_until(begin)
            while time.time() < begin + self.trial_seconds:
                count += connection.pop("late", "orders")
            return count

        self.drop_log()
        return self.beside_live(lambda begin: {"messages a second": sum(self.pool.map(receive, [begin] * 8)) / self.trial_seconds})

    def search(self) -> Figures:
        """A search of all orders finds nothing. It is interrupted if it takes too long."""

        def work(begin: float) -> Figures:
            sleep_until(begin)
            limit = ["timeout", "--signal=INT", str(self.search_seconds_max)]
            notes = subprocess.run([*limit, self.program, "message", "search", "orders", "--text", "no-such-text"], capture_output=True, text=True).stderr
            searched = re.search(r"searched (\d+) messages", notes)
            if not searched:
                raise RuntimeError(f"the search has failed: {notes}")
            seconds = time.time() - begin
            return {"seconds": seconds, "messages a second": int(searched[1]) / seconds}

        self.drop_log()
        return self.beside_live(work)

    def backup(self) -> Figures:
        def work(begin: float) -> Figures:
            with tempfile.TemporaryDirectory(dir=self.directory) as target:
                sleep_until(begin)
                self.raftmq("backup", "create", target, "-c", self.file)
                return {"seconds": time.time() - begin}

        self.drop_log()
        return self.beside_live(work)

    def rebuild(self) -> Figures:
        """A node with an empty disk catches up."""

        def work(begin: float) -> Figures:
            sleep_until(begin)
            self.raftmq("dev", "start", NODES[-1], "--dir", self.directory)
            while subprocess.run([self.program, "cluster", "status", "-c", self.file], capture_output=True).returncode:
                if time.time() > begin + 300:
                    raise RuntimeError("the node has not caught up in 300 s")
                time.sleep(0.5)
            return {"seconds": time.time() - begin}

        self.raftmq("dev", "kill", NODES[-1], "--dir", self.directory)
        for entry in (self.directory / NODES[-1]).iterdir():
            if entry.is_dir():
                shutil.rmtree(entry)
            else:
                entry.unlink()
        self.drop_log()
        time.sleep(5)  # for the elections
        return self.beside_live(work)


TRIALS: dict[str, Callable[[Cluster], Figures]] = {
    "idle": Cluster.idle,
    "replay": Cluster.replay,
    "pops": Cluster.pops,
    "search": Cluster.search,
    "drain": Cluster.drain,
    "backup": Cluster.backup,
    "rebuild": Cluster.rebuild,
}
SCENARIOS = ["reminders", *TRIALS]
MAIN_SCENARIOS = SCENARIOS[:5]


def sleep_until(moment: float) -> None:
    time.sleep(max(moment - time.time(), 0))


def measure(program: Path, emulator: list[str] | None, options: argparse.Namespace) -> Iterator[tuple[str, Figures]]:
    """Runs the scenarios on a new cluster."""
    with contextlib.ExitStack() as undo:
        directory = Path(undo.enter_context(tempfile.TemporaryDirectory()))
        os.environ.update(XDG_CONFIG_HOME=str(directory), NAMESRV_ADDR="127.0.0.1:9876")
        for node in NODES:
            (directory / node).mkdir()
            if emulator:
                undo.enter_context(disks.emulated(emulator, directory / f"disk-{node}", directory / node))

        cluster = Cluster(program, directory, options.short)
        undo.callback(cluster.stop)
        cluster.start(options.scrub)
        yield "fill", cluster.fill("reminders" in options.scenarios)
        for name, trial in TRIALS.items():
            if name in options.scenarios:
                yield name, trial(cluster)


def print_table(results: dict[str, dict[Path, list[float]]], programs: list[Path]) -> None:
    def number(value: float) -> str:
        return f"{value:,.0f}" if value >= 100 else f"{value:.3g}"

    def cell(values: list[float]) -> str:
        median = number(statistics.median(values))
        return median if len(values) == 1 else f"{median} ({number(min(values))}–{number(max(values))})"

    print("| Figure |", " | ".join(program.name for program in programs), "|")
    print("|---|" + "--:|" * len(programs))
    for figure, by_program in results.items():
        print(f"| {figure} |", " | ".join(cell(by_program[program]) for program in programs), "|")


def parse_options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("programs", nargs="+", metavar="PROGRAM", type=lambda name: Path(name).resolve(), help="a build of raftmq")
    parser.add_argument("--rounds", type=int, default=1, help="how often each program is measured (default: 1)")
    parser.add_argument("--scenarios", type=lambda names: names.split(","), help=f"some of {','.join(SCENARIOS)} (default: all; with --short, the first five)")
    parser.add_argument("--short", action="store_true", help="half the log, and a search of at most 15 s: about two minutes for each program")
    parser.add_argument("--scrub", action="store_true", help="leave the scrub on; it begins a minute after the start")
    parser.add_argument("--local", action="store_true", help="use the disk of TMPDIR instead of emulated ones")
    parser.add_argument("--latency", default="500us", help="of each request to an emulated disk (default: 500us)")
    parser.add_argument("--iops", type=int, default=3000, help="operations a second of an emulated disk (default: 3000)")
    parser.add_argument("--bandwidth", type=int, default=125, help="MiB a second of an emulated disk (default: 125)")
    options = parser.parse_args()

    options.scenarios = options.scenarios or (MAIN_SCENARIOS if options.short else SCENARIOS)
    if unknown := set(options.scenarios) - set(SCENARIOS):
        parser.error(f"unknown scenarios: {', '.join(sorted(unknown))}")
    for program in options.programs:
        if not os.access(program, os.X_OK):
            parser.error(f"{program} is not an executable file")
    return options


def main() -> None:
    options = parse_options()
    signal.signal(signal.SIGTERM, lambda *_: sys.exit("terminated"))  # so that the disks are detached
    results: dict[str, dict[Path, list[float]]] = defaultdict(lambda: defaultdict(list))
    with tempfile.TemporaryDirectory() as built:
        emulator = None
        if not options.local:
            run("go", "build", "-C", Path(__file__).parent, "-o", f"{built}/clouddisk", ".")
            emulator = [f"{built}/clouddisk", f"-latency={options.latency}", f"-iops={options.iops}", f"-bandwidth={options.bandwidth}"]
        isolate()

        for number in range(options.rounds):
            for program in reversed(options.programs) if number % 2 else options.programs:
                for trial, figures in measure(program, emulator, options):
                    line = {"program": program.name, "trial": trial, "load": os.getloadavg()[0]} | figures
                    print(json.dumps({name: round(v, 2) if isinstance(v, float) else v for name, v in line.items()}), file=sys.stderr, flush=True)
                    for name, value in figures.items():
                        results[f"{trial}: {name}"][program].append(value)
    print_table(results, options.programs)


def isolate() -> None:
    """Moves this process into network and mount namespaces of its own."""
    new_network, new_mounts = 0x40000000, 0x20000  # CLONE_NEWNET, CLONE_NEWNS
    if ctypes.CDLL(None, use_errno=True).unshare(new_network | new_mounts):
        sys.exit(f"cannot create namespaces: {os.strerror(ctypes.get_errno())}; run this as root")
    run("mount", "--make-rprivate", "/")
    run("ip", "link", "set", "lo", "up")


if __name__ == "__main__":
    main()
