#!/usr/bin/env python3
"""Builds a container image without a container engine. try-packages runs this through in-root.

usage: dockerfile.py ROOT DOCKERFILE CONTEXT

Carries out the instructions of the Dockerfile in the folder ROOT, which must already contain the root file system of
the base image. CONTEXT is the folder with the files that ADD copies. Writes USER, WORKDIR and CMD to the file
ROOT.start, one per line, so that the caller can start the image.

Supports only what server/dist/Dockerfile uses: ADD of archives, RUN, USER, WORKDIR and CMD. Ignores FROM, VOLUME and
EXPOSE.
"""
import json
import pathlib
import re
import subprocess
import sys

root, dockerfile, context = (pathlib.Path(argument) for argument in sys.argv[1:])
text = re.sub(r"^#.*\n", "", dockerfile.read_text(), flags=re.MULTILINE).replace("\\\n", " ")
start = {"USER": "0:0", "WORKDIR": "/"}
for line in filter(None, map(str.strip, text.splitlines())):
    instruction, rest = line.split(maxsplit=1)
    if instruction == "ADD":
        pattern, target = rest.split()
        for archive in sorted(context.glob(pattern)):
            subprocess.run(["tar", "-C", root / target.strip("/"), "-xzf", archive], check=True)
    elif instruction == "RUN":
        subprocess.run(["chroot", root, "/bin/sh", "-c", rest], check=True)
    elif instruction in ("USER", "WORKDIR"):
        start[instruction] = rest
    elif instruction == "CMD":
        start["CMD"] = " ".join(json.loads(rest))
    elif instruction not in ("FROM", "VOLUME", "EXPOSE"):
        sys.exit(f"dockerfile.py: {instruction} is not supported")
pathlib.Path(f"{root}.start").write_text("\n".join(start[key] for key in ("USER", "WORKDIR", "CMD")) + "\n")
