package import Base

/// The start after a restart: first `restore`, and then `apply` with the configuration file's plan.
extension Registry {
    /// Adds the objects that commands had added.
    ///
    /// `isAlive`: whether the process of an endpoint still runs; of those that have ended nothing is left.
    /// `displaced` gets those that have to wait for the file's plan, such as the endpoints of its sandboxes.
    package mutating func restore(
        _ saved: SavedObjects,
        displaced: inout DisplacedObjects,
        at now: Moment,
        isAlive: (Endpoint) -> Bool
    ) -> Effect {
        var effect = Effect()
        for change in saved.changes { add(change, at: now, &effect, &displaced) }
        var endpoints: [Endpoint] = []
        for endpoint in saved.endpoints where isAlive(endpoint) {
            if case .sandbox(let name) = endpoint.tie, sandboxes[name] == nil {
                displaced.add(endpoint, because: "\(RegistryError.noSandbox(name))")
            } else {
                endpoints.append(endpoint)
            }
        }
        if let all = try? apply(.addEndpoints(endpoints), at: now) {
            effect.merge(all)
        } else {
            // Add them one by one, so that a conflict excludes only one endpoint.
            for endpoint in endpoints {
                add(.addEndpoints([endpoint]), at: now, &effect, &displaced)
            }
        }
        return effect
    }

    /// Carries out a plan that was made for this registry, and brings back what no longer clashes.
    package mutating func apply(
        _ plan: FilePlan,
        displaced: inout DisplacedObjects,
        at now: Moment
    ) -> Effect {
        var effect: Effect
        do throws(RegistryError) {
            effect = try apply(together: plan.changes, at: now)
        } catch {
            preconditionFailure("a planned change was refused: \(error)")
        }
        let waiting = displaced
        displaced = plan.displaced
        for (_, sandbox) in waiting.sandboxesByName.sorted(by: { $0.key < $1.key }) {
            if let reason = plan.clash(with: sandbox.value) {
                displaced.add(sandbox.value, because: reason)
            } else {
                add(.addSandbox(sandbox.value), at: now, &effect, &displaced)
            }
        }
        let endpoints = waiting.endpointsByID.merging(plan.displaced.endpointsByID) { $1 }
        for (id, endpoint) in endpoints.sorted(by: { $0.key < $1.key }) {
            displaced.take(.removeEndpoint(id))
            if case .sandbox(let name) = endpoint.value.tie, sandboxes[name] == nil {
                // An endpoint goes with its sandbox, also if that has left the file.
                if displaced.sandboxesByName[name] == nil { continue }
                displaced.add(endpoint.value, because: "its sandbox \(name) is not in use")
            } else if let reason = plan.clash(with: endpoint.value) {
                displaced.add(endpoint.value, because: reason)
            } else {
                add(.addEndpoints([endpoint.value]), at: now, &effect, &displaced)
            }
        }
        for network in plan.removedNetworks {
            // The network stays attached while other objects use it.
            if let detached = try? apply(.detach(network), at: now) { effect.merge(detached) }
        }
        return effect
    }

    private mutating func add(
        _ change: Change,
        at now: Moment,
        _ effect: inout Effect,
        _ displaced: inout DisplacedObjects
    ) {
        do throws(RegistryError) {
            effect.merge(try apply(change, at: now))
        } catch {
            if case .addSandbox(let sandbox) = change {
                displaced.add(sandbox, because: "\(error)")
            }
            guard case .addEndpoints(let list) = change else { return }
            for endpoint in list { displaced.add(endpoint, because: "\(error)") }
        }
    }
}
