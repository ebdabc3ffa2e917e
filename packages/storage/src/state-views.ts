import { LockstepError } from '@lockstep/contract/errors';
import type { DiskBudget } from './disk-budget.ts';
import type { StateIntegrityTracker } from './state-integrity.ts';
import { StateView } from './state-view.ts';
import { ViewResources } from './view-resources.ts';

/** Maximum open views of the state, for followers, backups and the scrub together. Each has a thread. */
const openViewsMax = 8;

export interface OpenStateViewsOptions {
  readonly clusterId: string;
  readonly budget: DiskBudget;
  readonly integrity: StateIntegrityTracker;
  /** Returns the directory of the active database. */
  readonly path: () => string;
}

const stoppingMessage = 'this node is stopping; try another node';

/** Tracks the views of a state, which must close before its database does. */
export class OpenStateViews {
  readonly #options: OpenStateViewsOptions;
  readonly #views = new Set<StateView>();
  readonly #resources = new ViewResources();
  #isClosed = false;

  constructor(options: OpenStateViewsOptions) {
    this.#options = options;
  }

  async open(purpose: string, { checksLookups = false } = {}): Promise<StateView> {
    const { clusterId, budget, integrity, path } = this.#options;
    integrity.throwIfCorrupt();
    if (this.#isClosed) throw new LockstepError('unavailable', stoppingMessage);
    if ([...this.#views].filter(({ signal }) => !signal.aborted).length >= openViewsMax)
      throw new LockstepError(
        'unavailable',
        `cannot start ${purpose}: this node is already sending ${openViewsMax} snapshots; retry when one has finished`,
      );
    const view: StateView = new StateView({
      path: path(),
      clusterId,
      purpose,
      checksLookups,
      reservation: budget.reserve(purpose, 0),
      resources: this.#resources,
      keys: () => integrity.exportKeys(),
      onCorruption: (error) => integrity.markCorrupt(error.message),
      onClosed: () => this.#views.delete(view),
    });
    this.#views.add(view);
    await view.open();
    return view;
  }

  dropKeys(): void {
    for (const view of this.#views) view.dropKeys();
    void this.#resources.clear();
  }

  /** Closes all views and refuses new ones. */
  close(): Promise<void> {
    this.#isClosed = true;
    return this.closeAll(stoppingMessage);
  }

  /** Closes the views that are open now. Their readers get `unavailable` with `message`. */
  async closeAll(message: string): Promise<void> {
    const closing = [...this.#views].map((view) => view.discard(new LockstepError('unavailable', message)));
    await Promise.all([...closing, this.#resources.clear()]);
  }
}
