// The entries of `HostServiceReport.retained`.

/** A version of a KV secret. A deletion or a restore can reuse its number, so its write time identifies it. */
export interface RetainedVersion {
  /** As the definition writes it. */
  readonly path: string;
  readonly version: number;
  /** In milliseconds since the Unix epoch. */
  readonly writtenMs: number;
}

/** Replaces the entries of a service that do not fit in the stored report. */
export const unknownVersions = '*';

export const formatRetainedVersion = ({ version, writtenMs, path }: RetainedVersion): string =>
  `${version}:${writtenMs}:${path}`;

/** Parses `VERSION:WRITTEN_MS:PATH`. Any other text is a path with version and time 0. */
export function parseRetainedVersion(entry: string): RetainedVersion {
  const [, version = 0, writtenMs = 0, path = entry] = /^(\d+):(\d+):(.*)$/.exec(entry) ?? [];
  return { path, version: Number(version), writtenMs: Number(writtenMs) };
}
