const namePattern = /^lockstep-(\d{8}T\d{6}Z)(?:-([0-9a-f]{32})(\.recent)?)?\.snapshot$/;

/** Suffix of the empty marker file which records that a snapshot passed a test restore. */
export const verifiedSuffix = '.proven';

/** The backups that share one retention limit. */
export interface BackupSeries {
  readonly clusterId: string;
  /** `recent` is the snapshot that `lockstep up` replaces after each change. */
  readonly kind: 'scheduled' | 'recent';
}

/** What the name of a backup says. */
export interface BackupName {
  readonly name: string;
  /** In RFC 3339 format, to the second. */
  readonly time: string;
  /** Undefined if the name has no ID. Such a backup belongs to no series, so retention never deletes it. */
  readonly clusterId: string | undefined;
  readonly kind: BackupSeries['kind'];
}

/** Returns a name such as `lockstep-20260102T030405Z-CLUSTER_ID.snapshot`, which sorts chronologically. */
export function formatBackupName({ clusterId, kind }: BackupSeries, now: Date): string {
  const time = now.toISOString().replace(/[-:]|\.\d+/g, '');
  return `lockstep-${time}-${clusterId}${kind === 'recent' ? '.recent' : ''}.snapshot`;
}

/** Returns undefined for any other file, because a directory or bucket may also hold files of other programs. */
export function parseBackupName(name: string): BackupName | undefined {
  const [, digits, clusterId, recentSuffix] = namePattern.exec(name) ?? [];
  if (digits === undefined) return undefined;
  const time = digits.replace(/^(.{4})(..)(..T..)(..)/, '$1-$2-$3:$4:');
  return { name, time, clusterId, kind: recentSuffix === undefined ? 'scheduled' : 'recent' };
}

export function isInSeries(backup: BackupName, series: BackupSeries): boolean {
  return backup.clusterId === series.clusterId && backup.kind === series.kind;
}

/** Reports whether a file is a snapshot of the cluster, or the marker of one. */
export function isBackupFileOf(clusterId: string, name: string): boolean {
  const snapshotName = name.endsWith(verifiedSuffix) ? name.slice(0, -verifiedSuffix.length) : name;
  return parseBackupName(snapshotName)?.clusterId === clusterId;
}
