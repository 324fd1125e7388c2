const INTERVAL_MS = 2000;

/** Poller runs a task again and again, one run at a time, while the tab is visible. */
export class Poller {
  #task;
  #timer;
  #running = false;
  #again = false;

  constructor(task) {
    this.#task = task;
    document.addEventListener('visibilitychange', () => this.now());
  }

  /** now runs the task at once, or as soon as its present run has ended. */
  async now() {
    clearTimeout(this.#timer);
    if (document.hidden) return;
    this.#again = this.#running;
    if (this.#running) return;
    this.#running = true;
    try {
      await this.#task();
    } finally {
      this.#running = false;
      this.#timer = setTimeout(() => this.now(), this.#again ? 0 : INTERVAL_MS);
    }
  }
}
