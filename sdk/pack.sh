#!/usr/bin/env bash
# Builds the wheel and the npm tarball: sdk/pack.sh DIRECTORY
# It exits with 3 if a tool is missing.
set -euo pipefail
python=${PYTHON:-/usr/bin/python3}
if ! command -v npm >/dev/null || ! "$python" -c 'import hatchling' 2>/dev/null; then
	echo "the client libraries need npm, and hatchling for $python: apt-get install npm python3-hatchling" >&2
	exit 3
fi
mkdir -p "$1"
out=$(cd "$1" && pwd)
sdk=$(cd "$(dirname "$0")" && pwd)

cd "$sdk/python"
"$python" -m hatchling build --target wheel --directory "$out"
chmod 644 "$out"/*.whl # hatchling 1.12 leaves it readable only to its owner

# npm packs a copy, so that neither the umask nor the output of an earlier build gets into the tarball.
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cd "$sdk/typescript"
[[ -d node_modules ]] || npm ci --ignore-scripts --no-audit --no-fund
node_modules/.bin/tsc --outDir "$work/dist"
node_modules/.bin/tsc --project tsconfig.bundlers.json --outDir "$work/dist/esm"
cp package.json README.md LICENSE "$work"
chmod -R u=rwX,go=rX "$work"
cd "$work"
npm pack --silent --ignore-scripts --pack-destination "$out"
