// Live pages ask for what is new. Once the page has ended, this says so: what they show would pass for the present.
const showEnded = () => { document.getElementById("ended").hidden = false; };
document.addEventListener("htmx:sendError", showEnded);
document.addEventListener("htmx:responseError", (e) => { if (e.detail.xhr.status === 410) showEnded(); });

// A page from the browser's back-forward cache would show an old message and old versions.
addEventListener("pageshow", (e) => { if (e.persisted) location.reload(); });

// The second click of a double click may land on the button that replaced the first one, such as Restore after Delete.
document.addEventListener("click", (e) => { if (e.detail > 1 && e.target.closest("button")) e.preventDefault(); }, true);

// A live update leaves alone what somebody may be typing into.
Idiomorph.defaults.callbacks.beforeNodeMorphed = (old) => !old.matches?.("details.form");
