/** Thrown for malformed protobuf input, or for a value that cannot be encoded. */
export class WireError extends Error {}

/** Thrown for a fact type that this build does not support. The node must not apply any later entry. */
export class UnknownFactError extends WireError {}
