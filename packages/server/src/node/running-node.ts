import type { Secret } from '@lockstep/contract/secret';
import type { NodeContext } from './node-context.ts';

/** A node that `openNode` has started. */
export interface RunningNode {
  /** Lets an in-process test inspect the node, and store records that no request can create. */
  readonly context: NodeContext;
  readonly httpPort: number;
  /** Reopens the audit files. Rejects if one cannot be reopened; that device keeps its current file. */
  readonly reopenAudit: () => Promise<void>;
  /**
   * Renews the node certificate if that is due, and reloads the listeners' certificates. Logs failures; never rejects.
   */
  readonly reloadCertificates: () => Promise<void>;
  /**
   * Creates a root token for a program that runs this node in-process, such as the command that inspects a snapshot.
   */
  readonly createRootToken: () => Promise<Secret>;
  /** Initializes the cluster with this root token, unless it is already initialized. */
  readonly initialize: (rootToken: Secret) => Promise<void>;
  /** Transfers leadership, if this node has it. */
  readonly stepDown: () => Promise<void>;
  readonly close: () => Promise<void>;
}
