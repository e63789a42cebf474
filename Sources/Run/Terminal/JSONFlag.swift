import ArgumentParser

/// The `--json` flag of all commands that print data.
package struct JSONFlag: ParsableArguments {
    @Flag(help: "Print JSON (docs/reference/api.md).")
    package var json = false

    package init() {}
}
