import SwarmCore

/// The driver options of networks, and of a service's attachments to them.
extension SpecReview {
    /// The managers, and the nodes that are about to become one.
    var possibleLeaders: [Node] {
        state.allNodes.filter { $0.manager != nil || $0.spec.desiredRole == .manager }
    }

    /// A warning if managers serve the zone for clients outside at a published port.
    func zonePorts(in spec: ServiceSpec) -> [String] {
        if spec.ports.isEmpty { return [] }
        return possibleLeaders.compactMap(\.description?.zone).compactMap { zone in
            spec.ports.contains { $0.published == zone.port && $0.transport != .sctp }
                ? "managers serve the zone \(zone.name) at port \(zone.port); publish another port, or set dns.external.listen"
                : nil
        }
    }

    /// The MTUs that leave a container at least the 68 bytes of IPv4, with encryption too.
    private static let mtus = 178...65_535

    func checkOptions(_ spec: NetworkSpec) throws(DockerFault) {
        if spec.isOverlay, let text = spec.driver?.options[NetworkSpec.mtuOption], text != "0",
            !Self.mtus.contains(Int(text) ?? 0)
        {
            throw DockerFault(
                400,
                "invalid \(NetworkSpec.mtuOption) \"\(text.prefix(32))\": use a number from "
                    + "\(Self.mtus.lowerBound) to \(Self.mtus.upperBound)"
            )
        }
    }

    func checkAttachments(_ spec: ServiceSpec) throws(DockerFault) {
        typealias Config = NetworkAttachmentConfig
        for config in spec.attachments {
            if config.sysctls == nil {
                throw DockerFault(
                    400,
                    "invalid \(Config.sysctlsOption): write each as net.ipv4.conf.IFNAME.NAME=VALUE"
                )
            }
            if config.options[Config.interfaceOption] != nil, config.interface == nil {
                throw DockerFault(
                    400,
                    "invalid \(Config.interfaceOption): use up to 15 letters, digits, - and _"
                )
            }
        }
        let names = spec.attachments.compactMap(\.interface)
        if Set(names).count < names.count {
            throw DockerFault(400, "two networks have the same \(Config.interfaceOption)")
        }
    }

    /// Warnings about the options of attachments that the overlay driver ignores.
    func ignoredOptions(in spec: ServiceSpec) -> [String] {
        let known = [
            NetworkAttachmentConfig.interfaceOption, NetworkAttachmentConfig.sysctlsOption,
        ]
        return spec.attachments.filter { network(of: $0)?.spec.isOfEngine == false }
            .flatMap { $0.options.warnings(besides: known) }
    }

    func network(of attachment: NetworkAttachmentConfig) -> Network? {
        NetworkID(attachment.target).flatMap { state.network($0) }
    }
}

extension NetworkSpec {
    /// Warnings about the options that the overlay driver ignores.
    var ignoredOptions: [String] {
        guard isOverlay else { return [] }
        let options = driver?.options ?? Labels()
        let subnets = (ipam?.configs ?? []).map(\.subnet).filter { $0.contains(":") }.prefix(20).map
        { "the subnet \($0.prefix(64)) has no effect: overlay networks have only IPv4" }
        return subnets + options.warnings(besides: [Self.encryptedOption, Self.mtuOption])
    }
}

extension Labels {
    fileprivate func warnings(besides known: [String]) -> [String] {
        entries.map(\.key).filter { !known.contains($0) }.prefix(20).map {
            "driver_opts: \($0.prefix(64)) has no effect on an overlay network"
        }
    }
}
