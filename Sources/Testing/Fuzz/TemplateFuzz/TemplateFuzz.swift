import FuzzInput
import SwarmCore

/// A template in a service's spec or in a config.
///
/// It ends with a bounded result or an error, and a text without an action stays as it is.
@_cdecl("LLVMFuzzerTestOneInput")
package func fuzzTemplate(_ start: UnsafePointer<UInt8>?, _ count: Int) -> CInt {
    let text = Array(unsafe input(start, count))
    var spec = ServiceSpec()
    spec.annotations = Annotations(name: "web", labels: ["a": "1", "b": ""])
    var expander = TemplateExpander(TemplateContext(checking: spec)) { _, name in Array(name.utf8) }
    guard let result = try? expander.expand(Template(text, readsFiles: true)) else { return 0 }
    invariant(result.count <= TemplateExpander.bytesMax, "\(result.count) bytes")
    invariant(text.contains(UInt8(ascii: "{")) || result == text, "\(text) became \(result)")
    return 0
}
