export function patchRocksDb(file: string): void;
