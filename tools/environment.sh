# Sourced by tools/dev and tools/test. `prepare dev|quick|test` sets up `.venv` for tools/dev, the quick tests, or everything.
# If it is ready, this only reads three files and starts no program. Otherwise it runs tools/environment.py.
# A second argument is a suffix for the folder's name, so that another Python can have its own environment.

root=$(cd -- "$(dirname -- "${BASH_SOURCE[0]}")/.." && pwd -P)

prepare() {
    local venv="$root/.venv${2:-}"
    local stamp="$venv/.stamp-$1"
    if [[ -x "$venv/bin/python" && -f "$stamp" ]]; then
        local wanted="$root"$'\n'"$(<"$root/pyproject.toml")"$'\n'"$(<"$root/requirements.lock")"
        [[ "$(<"$stamp")" == "$wanted" ]] && return
    fi
    TRINAMO_VENV_SUFFIX=${2:-} "$(find_python)" "$root/tools/environment.py" "$1"
}

# Prints $PYTHON if it is usable. Otherwise it prefers a Python for which every package has a wheel.
find_python() {
    local check candidate
    local supported='import sys; sys.exit(sys.version_info < (3, 14))'
    local preferred='import sys, ensurepip; sys.exit(sys.version_info[:2] != (3, 14))'
    if [[ -n ${PYTHON:-} ]] && "$PYTHON" -c "$supported" 2>/dev/null; then
        echo "$PYTHON"
        return
    fi
    for check in "$preferred" "import ensurepip; $supported" "$supported"; do
        for candidate in python3 python3.14 python python3.{15..20}; do
            if "$candidate" -c "$check" 2>/dev/null; then
                echo "$candidate"
                return
            fi
        done
    done
    echo "trinamo: Python 3.14 or newer is needed" >&2
    echo false
}
