#!/usr/bin/env python3
"""Measures work on a log that is no longer in the page cache, and what it does to 1,000 live messages a second.

    scripts/measure/clouddisk/trials.py --rounds 3 --rocketmq JARS ./raftmq-old ./raftmq
    scripts/measure/clouddisk/trials.py --short --scenarios replay,pops ./raftmq

In each round, each system gets a new cluster of three nodes, in network and mount namespaces of its own. Each node has
an emulated disk (main.go), unless --local is given. For a minute, the log is filled with 2,000 orders of 1 KiB, 400
scheduled reminders and 750 events of 24 KiB a second; RocketMQ gets the same messages in two minutes. The log is
dropped from the page cache before each trial; the indexes stay there. The trials need equal logs, so a cluster that
misses more than 2 % of the fill's messages gets none, and the exit code is 1. The emulator needs CPU too: on slow
processors, use --slowdown, which writes the same log in more time.

The figures of each trial go to standard error as JSON, and a table of medians and ranges to standard output.
It needs Linux, root, FUSE, loop devices, Go and an idle machine.
"""

import argparse
import contextlib
import ctypes
import json
import os
import signal
import statistics
import subprocess
import sys
import tempfile
from collections import defaultdict
from collections.abc import Iterator
from pathlib import Path

sys.dont_write_bytecode = True

import disks
from cluster import NODES, Cluster, Figures
from disks import run
from rocketmq import RocketMQ

# The trials are methods of Cluster. Those that change the log for the others come last.
MAIN_SCENARIOS = ["reminders", "idle", "replay", "pops", "search"]
SCENARIOS = [*MAIN_SCENARIOS, "drain", "backup", "rebuild", "sends", "examples"]
ONLY_RAFTMQ = ["search", "backup", "rebuild"]
MISSING_SHARE_MAX = 0.02  # of the messages that fill the log


class IncompleteLogError(Exception):
    """Too many sends have failed, or never got their turn, while the log was filled."""


def measure(kind: type[Cluster], program: Path, emulator: list[str] | None, options: argparse.Namespace) -> Iterator[tuple[str, Figures]]:
    """Runs the scenarios on a new cluster."""
    with contextlib.ExitStack() as undo:
        directory = Path(undo.enter_context(tempfile.TemporaryDirectory()))
        os.environ.update(XDG_CONFIG_HOME=str(directory), NAMESRV_ADDR="127.0.0.1:9876")
        for node in NODES:
            (directory / node).mkdir()
            if emulator:
                undo.enter_context(disks.emulated(emulator, directory / f"disk-{node}", directory / node))
        cgroups = {node: undo.enter_context(memory_cgroup(node, options.memory)) for node in NODES if options.memory}

        cluster = kind(program, directory, options)
        undo.callback(cluster.stop)
        cluster.start(cgroups)
        terms = cluster.terms()
        if options.scenarios != ["examples"]:
            fill = cluster.fill("reminders" in options.scenarios)
            missing = cluster.missing_share(fill)
            if missing > MISSING_SHARE_MAX:
                raise IncompleteLogError(f"{missing:.0%} of the fill's messages were not stored; try a higher --slowdown")
            yield "fill", fill
        for name in SCENARIOS[1:]:
            if name in options.scenarios and (kind is Cluster or name not in ONLY_RAFTMQ):
                yield name, getattr(cluster, name)()
        if "rebuild" not in options.scenarios:  # which kills a leader
            yield "all trials", {"elections": cluster.terms() - terms}


@contextlib.contextmanager
def memory_cgroup(name: str, mebibytes: int) -> Iterator[Path]:
    """Makes a memory cgroup below that of this process."""
    memberships = [line.split(":", 2) for line in Path("/proc/self/cgroup").read_text().splitlines()]
    own = [path for _, controller, path in memberships if controller == "memory"]
    if not own:
        sys.exit("--memory needs cgroup v1")
    cgroup = Path("/sys/fs/cgroup/memory" + own[0], f"raftmq-trials-{os.getpid()}-{name}")
    cgroup.mkdir()
    try:
        (cgroup / "memory.limit_in_bytes").write_text(str(mebibytes << 20))
        yield cgroup
    finally:
        cgroup.rmdir()


def print_trial(system: str, trial: str, figures: Figures) -> None:
    line = {"system": system, "trial": trial, "load": os.getloadavg()[0]} | figures
    print(json.dumps({name: round(v, 2) if isinstance(v, float) else v for name, v in line.items()}), file=sys.stderr, flush=True)


def print_table(results: dict[str, dict[str, list[float]]], systems: list[str]) -> None:
    def number(value: float) -> str:
        return f"{value:,.0f}" if value >= 100 else f"{value:.3g}"

    def cell(values: list[float]) -> str:
        if not values:
            return "–"
        median = number(statistics.median(values))
        return median if len(values) == 1 else f"{median} ({number(min(values))}–{number(max(values))})"

    print("| Figure |", " | ".join(systems), "|")
    print("|---|" + "--:|" * len(systems))
    for figure, by_system in results.items():
        print(f"| {figure} |", " | ".join(cell(by_system[system]) for system in systems), "|")


def parse_options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("programs", nargs="+", metavar="PROGRAM", type=lambda name: Path(name).resolve(), help="a build of raftmq")
    parser.add_argument("--rounds", type=int, default=1, help="how often each program is measured (default: 1)")
    parser.add_argument("--scenarios", type=lambda names: names.split(","), help=f"some of {','.join(SCENARIOS)} (default: the first five)")
    parser.add_argument("--short", action="store_true", help="half the log")
    parser.add_argument("--slowdown", metavar="N", type=int, choices=range(1, 11), default=1, help="divide the rates of the fill and of live messages")
    parser.add_argument("--rocketmq", metavar="JARS", type=lambda name: Path(name).resolve(), help="measure a replicated RocketMQ too, from this directory")
    parser.add_argument("--memory", metavar="MIB", type=int, help="limit each node's memory, with its page cache; needs cgroup v1")
    parser.add_argument("--scrub", action="store_true", help="leave the scrub on; it begins a minute after the start")
    parser.add_argument("--local", action="store_true", help="use the disk of TMPDIR instead of emulated ones")
    parser.add_argument("--latency", default="500us", help="of each request to an emulated disk (default: 500us)")
    parser.add_argument("--iops", type=int, default=3000, help="operations a second of an emulated disk (default: 3000)")
    parser.add_argument("--bandwidth", type=int, default=125, help="MiB a second of an emulated disk (default: 125)")
    options = parser.parse_args()

    options.scenarios = options.scenarios or MAIN_SCENARIOS
    if unknown := set(options.scenarios) - set(SCENARIOS):
        parser.error(f"unknown scenarios: {', '.join(sorted(unknown))}")
    if len({program.name for program in options.programs}) < len(options.programs):
        parser.error("the programs need different names")
    for program in options.programs:
        if not os.access(program, os.X_OK):
            parser.error(f"{program} is not an executable file")
    return options


def main() -> None:
    options = parse_options()
    if subprocess.call([Path(__file__).parent.parent / "require-idle.sh"]):
        sys.exit(1)
    signal.signal(signal.SIGTERM, lambda *_: sys.exit("terminated"))  # so that the disks are detached
    systems: dict[str, tuple[type[Cluster], Path]] = {program.name: (Cluster, program) for program in options.programs}
    if options.rocketmq:
        systems["RocketMQ"] = RocketMQ, options.programs[-1]
    results: dict[str, dict[str, list[float]]] = defaultdict(lambda: defaultdict(list))
    exit_code = 0
    with tempfile.TemporaryDirectory() as built:
        emulator = None
        if not options.local:
            run("go", "build", "-C", Path(__file__).parent, "-o", f"{built}/clouddisk", ".")
            emulator = [f"{built}/clouddisk", f"-latency={options.latency}", f"-iops={options.iops}", f"-bandwidth={options.bandwidth}"]
        isolate()

        for number in range(options.rounds):
            for system in reversed(systems) if number % 2 else systems:
                try:
                    for trial, figures in measure(*systems[system], emulator, options):
                        print_trial(system, trial, figures)
                        for name, value in figures.items():
                            results[f"{trial}: {name}"][system].append(value)
                except IncompleteLogError as error:
                    print(f"{system} has no trials in round {number + 1}: {error}", file=sys.stderr, flush=True)
                    exit_code = 1
    print_table(results, list(systems))
    sys.exit(exit_code)


def isolate() -> None:
    """Moves this process into network and mount namespaces of its own."""
    new_network, new_mounts = 0x40000000, 0x20000  # CLONE_NEWNET, CLONE_NEWNS
    if ctypes.CDLL(None, use_errno=True).unshare(new_network | new_mounts):
        sys.exit(f"cannot create namespaces: {os.strerror(ctypes.get_errno())}; run this as root")
    run("mount", "--make-rprivate", "/")
    run("ip", "link", "set", "lo", "up")


if __name__ == "__main__":
    main()
