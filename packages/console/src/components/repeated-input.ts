/**
 * Makes a double click, or a held Enter key, act once. The second click is dropped if the first one was on an action,
 * or if another control has moved under the pointer. A button such as "Next" can still be clicked quickly.
 */
export function ignoreRepeatedInput(): void {
  let first: Element | null = null;
  const onClick = (event: MouseEvent): void => {
    const control = event.target instanceof Element ? event.target.closest('button, a') : null;
    // Enter in a field also causes a click, whose count is 0.
    if (event.detail === 1) first = control;
    if (event.detail < 2 || control === null) return;
    if (control === first && !control.matches('[type=submit], [data-action]')) return;
    event.preventDefault();
    event.stopPropagation();
  };
  const onKeyDown = (event: KeyboardEvent): void => {
    if (event.repeat && event.key === 'Enter' && !(event.target instanceof HTMLTextAreaElement)) event.preventDefault();
  };
  addEventListener('click', onClick, { capture: true });
  addEventListener('keydown', onKeyDown, { capture: true });
}
