"""Installs the packages outside the checkout, and uses them with TLS and accounts."""

import math
import os
import re
import shutil
import subprocess
import sys
import unittest
from contextlib import closing
from pathlib import Path

import ringd

from .cluster import PASSWORD, ROOT, WITHIN, Cluster, running_cluster
from .libraries import LIBRARIES


def examples(library: str, language: str) -> list[tuple[str, str]]:
    """Returns each program of a README that is followed by its output."""
    readme = (ROOT / "sdk" / library / "README.md").read_text()
    found = re.findall(rf"```{language}\n((?:(?!```).)*)```\n\n```text\n(.*?)```", readme, re.DOTALL)
    assert found
    return found


class Packages(unittest.TestCase):
    cluster: Cluster

    @classmethod
    def setUpClass(cls) -> None:
        cls.cluster = cls.enterClassContext(running_cluster(3, secure=True))
        cls.cluster.ringctl("user", "create", "shop", "--role=readwrite", "--new-password-file=password")
        cls.cluster.ringctl("cert", "client", "shop", "--out=shop")
        cls.cluster.ringctl("bucket-type", "create", "stock", "--strict")
        shutil.copy(cls.cluster.folder / "tls/ca.crt", cls.cluster.folder)
        cls.execute(ROOT / "sdk/pack.sh", "dist", PYTHON=sys.executable)

    @classmethod
    def execute(cls, *command: str | Path, **variables: str) -> str:
        env = {**os.environ, "PYTHONPATH": "", "STORE_HTTP": ",".join(cls.cluster.addresses), "STORE_PASSWORD": PASSWORD}
        env |= {"RINGD_PROGRAM": str(ROOT / "bin/ringd"), **variables}
        done = subprocess.run(command, cwd=cls.cluster.folder, env=env, capture_output=True, text=True, timeout=WITHIN)
        assert done.returncode == 0, done.stdout + done.stderr
        return done.stdout

    def install_and_run(self, source: str | Path, target: str) -> None:
        offline = ["--no-index", "--no-deps", "--no-build-isolation"]
        self.execute(sys.executable, "-m", "pip", "install", *offline, f"--target={target}", source)
        self.assertTrue((self.cluster.folder / target / "ringd/py.typed").exists())
        for program, output in examples("python", "python"):
            self.assertEqual(self.execute(sys.executable, "-c", program, PYTHONPATH=target), output)

    def write_test_of_the_guide(self, language: str, name: str) -> str:
        [test] = re.findall(rf"```{language}\n(.*?)```", (ROOT / "docs/testing.md").read_text(), re.DOTALL)
        (self.cluster.folder / name).write_text(test)
        return name

    def test_wheel(self) -> None:
        self.install_and_run(next(self.cluster.folder.glob("dist/*.whl")), "from-wheel")
        test = self.write_test_of_the_guide("python", "test_guide.py")
        self.assertIn("2 passed", self.execute(sys.executable, "-m", "pytest", test, PYTHONPATH="from-wheel"))

    def test_git_url(self) -> None:
        self.install_and_run(f"git+{ROOT.as_uri()}#subdirectory=sdk/python", "from-git")

    def test_tarball_by_import_and_require_and_in_a_bundle(self) -> None:
        self.execute("npm", "install", "--offline", "--no-audit", "--prefix=.", next(self.cluster.folder.glob("dist/*.tgz")))
        [(program, output)] = examples("typescript", "ts")
        imports, body = program.split("\n", 1)
        (self.cluster.folder / "example.mts").write_text(program)
        (self.cluster.folder / "example.cts").write_text(f"{imports}\n(async () => {{{body}}})();")
        tools = ROOT / "sdk/typescript/node_modules"
        options = ["--strict", "--skipLibCheck", "--module", "node16", "--lib", "es2022"]
        options += ["--types", "node", "--typeRoots", f"{tools}/@types"]
        self.execute(tools / ".bin/tsc", *options, "example.mts", "example.cts")
        self.execute(tools / ".bin/esbuild", "example.mts", "--bundle", "--platform=node", "--format=esm", "--outfile=bundle.mjs")
        for compiled in "example.mjs", "example.cjs", "bundle.mjs":
            self.assertEqual(self.execute("node", compiled), output)
        test = self.write_test_of_the_guide("js", "guide.test.mjs")
        self.assertIn("# pass 2", self.execute("node", "--test", "--test-reporter=tap", test))

    def test_python_examples_pass_the_type_checker(self) -> None:
        files = []
        for page in "README.md", "docs/languages.md", "docs/libraries.md", "sdk/python/README.md":
            blocks = re.findall(r"```python\n(.*?)```", (ROOT / page).read_text(), re.DOTALL)
            programs = ["".join(blocks)] if page == "docs/libraries.md" else blocks
            for i, program in enumerate(program for program in programs if "import ringd\n" in program):
                files.append(self.cluster.folder / (re.sub(r"\W", "_", page) + f"{i}.py"))
                files[-1].write_text(program)
        self.assertEqual(len(files), 5)
        self.execute("mypy", "--strict", "--cache-dir=/dev/null", *files, MYPYPATH=str(ROOT / "sdk/python"))

    def test_logins(self) -> None:
        ca, cert, key = (str(self.cluster.folder / "shop" / name) for name in ("ca.crt", "tls.crt", "tls.key"))
        for name, start in LIBRARIES.items():
            with self.subTest(name), start() as library:
                def put(addresses: list[str] = self.cluster.addresses, **login: str) -> None:
                    with closing(library.Client(addresses, timeout=WITHIN, attempt_timeout=WITHIN, **login)) as db:
                        db.bucket(name).put("k", 1)

                put(ca_file=ca, cert_file=cert, key_file=key)
                self.assertRaises(ringd.Denied, put, ca_file=ca, user="shop", password="wrong")
                self.assertRaisesRegex(ringd.Unavailable, "certificate", put, user="shop", password=PASSWORD)
                self.assertRaisesRegex(ringd.Unavailable, "gRPC port", put, [self.cluster.members[0].ports["grpc"]], ca_file=ca)

                login = {"ca_file": ca, "user": "shop", "password": "outdated"}
                with closing(library.Client(self.cluster.addresses, timeout=WITHIN, attempt_timeout=WITHIN, **login)) as db:
                    bucket = db.bucket(name)
                    self.assertRaises(ringd.Denied, db.ping)
                    db.set_password(PASSWORD)
                    db.update_type("stock", ttl=math.inf)  # the type has that, so any user may
                    self.assertRaises(ringd.Denied, db.update_type, "stock", ttl=60)
                    bucket.put("k", 2)
