#!/usr/bin/env python3
"""Reports on the last `mvn verify` at the end of the gate (.ci/run), from the XML reports below the current folder.

Prints how long each module and each slow test class took, which tests were skipped, and which were flaky: they failed
at first and passed when Maven ran them again.

Exits with 1 if a flaky test failed for any other reason than a missing answer. A missing answer can be the fault of a
busy machine. But an assertion, for example that no acknowledged write is lost, must not fail even once.
"""
import pathlib
import sys
import xml.etree.ElementTree as xml

MODULE_ROW = "{:>7.2f} min  {}"
SLOW_SECONDS = 5.0
MESSAGE_LINES = 40
# If a test got no answer, the name of its exception begins with one of these.
NO_ANSWER = ("io.grpc.Status", "java.util.concurrent.TimeoutException", "java.net.")

modules, slow, skipped, flaky = {}, [], [], []
for report in pathlib.Path(".").glob("**/target/*-reports/TEST-*.xml"):
    suite = xml.parse(report).getroot()
    seconds = float(suite.get("time", "0").replace(",", ""))
    module = str(report.parents[2])
    modules[module] = modules.get(module, 0.0) + seconds
    if seconds >= SLOW_SECONDS:
        slow.append((seconds, suite.get("name")))
    for case in suite.iter("testcase"):
        name = f"{case.get('classname')}.{case.get('name')}"
        for failure in case.findall("flakyFailure") + case.findall("flakyError"):
            cause = failure.get("type", "")
            flaky.append((name, cause.startswith(NO_ANSWER), failure.get("message") or cause))
        reason = case.find("skipped")
        if reason is not None:
            skipped.append((name, reason.get("message", "")))

for module, seconds in sorted(modules.items()):
    print(MODULE_ROW.format(seconds / 60, module))
for seconds, name in sorted(slow, reverse=True):
    print(MODULE_ROW.format(seconds / 60, "  " + name))
for name, reason in sorted(skipped):
    print(f"skipped: {name}: {reason}")
for name, had_no_answer, message in sorted(flaky):
    verdict = "flaky, got no answer at first" if had_no_answer else "flaky, fails the gate"
    print(f"{verdict}: {name}:")
    # The message of a failed assertion starts with an empty line, and the values follow on later ones.
    for line in message.strip().splitlines()[:MESSAGE_LINES]:
        print(f"    {line}")
sys.exit(not all(had_no_answer for _, had_no_answer, _ in flaky))
