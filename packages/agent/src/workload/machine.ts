import type { X509Certificate } from 'node:crypto';
import { parseUntrustedCertificates } from '@lockstep/x509/untrusted-key';
import { generateSvidKey, type SvidKey } from '../certificates/svid-minter.ts';
import { StateFile } from './state-file.ts';

/**
 * The agent's work on its own machine, which the cluster does not see. The fleet benchmark replaces it, so that one
 * process can send the requests of many hosts.
 */
export interface Machine {
  /** Opens the state of the host's login, or of a service's definition. */
  readonly openStateFile: <State>(directory: string) => StateStore<State>;
  readonly generateSvidKey: () => SvidKey;
  /** Parses the chain of an issued certificate, in PEM with the leaf first. */
  readonly parseChain: (pem: string) => readonly X509Certificate[];
}

export type StateStore<State> = Pick<StateFile<State>, 'read' | 'write' | 'remove'>;

export const localMachine: Machine = {
  openStateFile: (directory) => new StateFile(directory),
  generateSvidKey,
  parseChain: (pem) => parseUntrustedCertificates(pem, 'certificate'),
};
