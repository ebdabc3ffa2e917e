/** An event that an engine publishes to subscribers. It may contain names and numbers, but never a secret. */
export interface EngineEvent {
  /** Event type, such as `kv-v2/data-write`. Uses Vault's name if one exists. */
  readonly type: string;
  /** API path of the request, relative to the mount. */
  readonly path: string;
  /**
   * Path for reading the affected data; defaults to `path`. The event is sent only to clients that have permission to
   * subscribe to this path.
   */
  readonly dataPath?: string;
  readonly metadata?: { readonly [name: string]: string };
  /**
   * Event metadata that is known only after the write is applied, such as a new version number. Maps each metadata name
   * to a property of the object that the engine's `apply` function returns.
   */
  readonly fromResult?: { readonly [name: string]: string };
}
