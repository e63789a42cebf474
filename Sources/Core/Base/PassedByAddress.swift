/// A stored property that makes the compiler pass the struct around it by address.
///
/// Swift otherwise treats a struct as a list of all its nested fields. For a very large `~Copyable`
/// struct, the check that it is never copied then takes seconds for each non-mutating method. An
/// existential cannot be split into fields, and neither can a struct that contains one. This one is
/// always nil, and costs 32 bytes.
package struct PassedByAddress: Sendable {
    private let unused: (any Sendable)? = nil

    /// Creates the marker.
    package init() {}
}
