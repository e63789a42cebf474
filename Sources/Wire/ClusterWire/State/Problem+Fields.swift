import Base
package import SwarmCore

extension ProblemList: WireMessage {
    package static var empty: Self { Self() }

    package mutating func fields<Coder: FieldCoder>(_ coder: inout Coder) {
        coder.messages(1, &entries)
    }
}

extension Problem: WireMessage {
    package static var empty: Self {
        var problem = Self(.other, "")
        problem.kindName = ""
        return problem
    }

    /// Managers before rules 8 read only the sentence, the port and the task.
    package mutating func fields<Coder: FieldCoder>(_ coder: inout Coder) {
        var sentence = text
        var parts = kindName.isEmpty ? "" : complaint
        coder.text(1, &sentence)
        coder.number(2, &port)
        coder.id(3, &task)
        coder.text(4, &kindName)
        coder.text(5, &parts.cause)
        coder.text(6, &parts.fix)
        coder.id(7, &service)
        coder.text(8, &name)
        complaint = kindName.isEmpty ? Complaint(stringLiteral: sentence) : parts
    }
}
