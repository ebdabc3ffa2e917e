import type { RouteDeclaration } from '@lockstep/contract/inventory';
import { derivePrincipal } from '@lockstep/contract/provenance';
import { NamespaceId } from '@lockstep/contract/ids';
import type { StateReader } from '../../request/runtime-interfaces.ts';
import type { Scope } from '../../request/scope.ts';
import type { Use } from '../inventory/uses/read-uses.ts';
import { explainUnblockedLogin } from './changed-logins.ts';
import type { CredentialTally } from './credential-tally.ts';
import { findItemMount } from './items.ts';
import { gapsListedMax } from './limits.ts';

const renewalProblem =
  'A client below a CA of the principal may have obtained further certificates. Their successors can lose their link to that CA, and still log in. Find those clients in the audit log, and contain their entities.';

/** Collects the uses that suggest a credential to which no link leads. */
export class UseSummary {
  readonly #runtime: StateReader;
  readonly #tally: CredentialTally;
  readonly #problems = new Set<string>();
  /** The used paths, and the IDs of their mounts, by namespace. */
  readonly #used = new Set<string>();
  #hasUsedAws = false;
  #hasSignedCa = false;
  #hasCertificateLogin = false;
  #hasRenewed = false;

  constructor(runtime: StateReader, tally: CredentialTally) {
    this.#runtime = runtime;
    this.#tally = tally;
  }

  add(use: Use, routes: readonly { readonly route: RouteDeclaration }[]): void {
    const { kind, principals, callerId } = this.#tally.containment;
    const { id, namespace, entityId } = use.caller;
    const isOwn = id === callerId || principals.includes(derivePrincipal(NamespaceId(namespace), 'entity', entityId));
    if (use.revision === undefined) for (const one of [use.path, use.mount]) this.#used.add(`${use.scope.id} ${one}`);
    for (const { route } of routes) {
      this.#hasUsedAws ||= typeof route.exposes === 'object' && route.exposes.kind === 'aws-session';
      this.#hasSignedCa ||= route.issues === 'certificate' && route.exposes === 'review';
      this.#hasRenewed ||= !isOwn && (route.issues === 'certificate' || route.issues === 'svid');
    }
    if (use.capability !== 'login') return;
    this.#hasCertificateLogin ||=
      !isOwn && ['cert', 'spiffe'].includes(findItemMount(this.#runtime, use.mount ?? '')?.engine.kind ?? '');
    const problem = isOwn && kind === 'entity' ? explainUnblockedLogin(this.#runtime, this.#tally, use) : undefined;
    if (problem !== undefined && this.#problems.size < gapsListedMax) this.#problems.add(problem);
  }

  /** True if the principal may have obtained an IAM user or a session. */
  get hasUsedAws(): boolean {
    return this.#hasUsedAws;
  }

  /** Takes an API path or the ID of a mount. It omits reads of KV secrets. */
  hasUsed(scope: Scope, target: string): boolean {
    return this.#used.has(`${scope.id} ${target}`);
  }

  listProblems(): readonly string[] {
    const { containment, certificates } = this.#tally;
    const hasCa =
      (this.#hasSignedCa && containment.sparedUntilMs < containment.blockedMs) ||
      certificates.list().some(({ kind }) => kind === 'ca-certificate');
    return [...this.#problems, ...(hasCa && this.#hasCertificateLogin && this.#hasRenewed ? [renewalProblem] : [])];
  }
}
