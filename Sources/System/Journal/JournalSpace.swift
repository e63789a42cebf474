/// How much room a journal has for further entries, from most to least.
package enum JournalSpace: Hashable, Comparable, Sendable {
    case enough
    /// The disk has less than `JournalSettings.lowBytes`; another member should lead.
    case low
    /// A spare segment is in use and cannot be replaced; only what frees space should be written.
    case scarce
    /// The last segment is in use; it is needed for elections and changes of the members.
    case exhausted
}
