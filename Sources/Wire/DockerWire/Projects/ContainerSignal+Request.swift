package import SwarmCore

extension ContainerSignal {
    /// That of a request for `kill`.
    package init(of request: DockerRequest) {
        let text = request.parameter("signal") ?? ""
        self.init(text == "" ? "KILL" : text)
    }
}
