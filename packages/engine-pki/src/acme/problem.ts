/** An error returned to ACME clients as a problem document (RFC 8555 §6.7). */
export class AcmeProblem extends Error {
  readonly kind: ProblemKind;

  constructor(kind: ProblemKind, detail: string) {
    super(detail);
    this.name = 'AcmeProblem';
    this.kind = kind;
  }
}

export type ProblemKind = keyof typeof httpStatusByProblemKind;

export const httpStatusByProblemKind = {
  accountDoesNotExist: 400,
  badCSR: 400,
  badNonce: 400,
  badPublicKey: 400,
  badSignatureAlgorithm: 400,
  externalAccountRequired: 400,
  invalidContact: 400,
  malformed: 400,
  rejectedIdentifier: 400,
  unsupportedIdentifier: 400,
  alreadyRevoked: 400,
  badRevocationReason: 400,
  orderNotReady: 403,
  unauthorized: 403,
  rateLimited: 429,
  serverInternal: 500,
} as const;

export const formatProblemType = (kind: string): string => `urn:ietf:params:acme:error:${kind}`;
