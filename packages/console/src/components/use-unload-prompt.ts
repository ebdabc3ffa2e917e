import { useLayoutEffect } from 'preact/hooks';

/** Makes the browser ask before it reloads or closes the tab, if `wouldLoseData` then returns true. */
export function useUnloadPrompt(wouldLoseData: () => boolean): void {
  useLayoutEffect(() => {
    const onBeforeUnload = (event: BeforeUnloadEvent): void => {
      if (wouldLoseData()) event.preventDefault();
    };
    addEventListener('beforeunload', onBeforeUnload);
    return () => removeEventListener('beforeunload', onBeforeUnload);
  }, [wouldLoseData]);
}
